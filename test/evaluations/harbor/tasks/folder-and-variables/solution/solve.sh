#!/bin/bash
set -o errexit
echo "$REGION $REPORT_YEAR" >title.txt
