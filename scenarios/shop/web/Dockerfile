FROM python
WORKDIR /app
COPY server.py .
CMD ["python", "server.py"]
