apiVersion: v2
name: team
description: An object of each kind that people apply, beside those that the test adds from kubectl sandbox init
version: 1.0.0
