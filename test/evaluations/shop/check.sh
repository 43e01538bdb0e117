#!/bin/bash
# Prints the product if nginx is reached by its names and its address, and the database by neither.
set -o errexit
read -r product address < <(curl -fsS web)
[[ $(curl -fsS shop.example.com) == "$product $address" && -n $address ]]
curl -fsS "$(getent hosts web | cut -d ' ' -f 1)" >/dev/null
if timeout 3 getent hosts shop_db || timeout 3 bash -c ": >/dev/tcp/$address/5432"; then exit 1; fi
echo "$product"
