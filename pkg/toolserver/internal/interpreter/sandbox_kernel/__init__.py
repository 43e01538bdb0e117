"""Runs the code of one context. It reads requests from file descriptor 3 and writes events to 4, as lines of JSON.

It needs nothing but Python 3.8. IPython is used if the image has it. Modules import all that they need at the top,
because later a file in the working folder could take the place of a standard module.
"""
