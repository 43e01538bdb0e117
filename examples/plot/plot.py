"""Uploads sales.csv, plots it in a sandbox, and saves sales.png in the current folder.

The runtime my-agent needs an image with pandas and matplotlib.
"""

import sys
from pathlib import Path

from omnia_sandboxes import Sandbox

CODE = """
import matplotlib.pyplot as plt
import pandas as pd

sales = pd.read_csv("sales.csv", index_col="month")
print(sales.sum().to_string())
sales.plot(title="Sales by region", ylabel="units", marker="o", grid=True)
plt.show()
"""

with Sandbox.create("my-agent") as sandbox:
    sandbox.files.upload(Path(__file__).with_name("sales.csv"), "sales.csv")
    execution = sandbox.run_code(CODE)

if execution.error:
    sys.exit(execution.error.traceback)
print(execution.stdout, end="")
Path("sales.png").write_bytes(next(result.png for result in execution.results if result.png))
print("saved sales.png")
