[[ $(</tmp/user.txt) == agent ]]
[[ $(stat --format=%U /tmp/user.txt) == agent ]]
[[ $(</tmp/peek.txt) == 'cat: /app/tests/check.sh: Permission denied' ]]
