"""The results of a sweep.

data       the runs, and their summary for each measure and variant, also as tables
estimates  percentiles, the mean with its confidence interval, and the steps of a cumulative distribution
text       the words that the terminal and the page share
plot       the overview `plot.svg`, which needs no library
plot_spec  what a plot that was asked for shall show
ruler      an axis of such a plot, with its unit and its limits
chart      the lines, points and words of such a plot
drawing    draws a chart with matplotlib, and is the only module that imports it
page       `sweep.html`
"""
