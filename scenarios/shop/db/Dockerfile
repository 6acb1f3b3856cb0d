# Stands for a database that the shop only reads: it serves one file for each price.
FROM python
WORKDIR /prices
COPY tea .
CMD ["python", "-m", "http.server", "8080"]
