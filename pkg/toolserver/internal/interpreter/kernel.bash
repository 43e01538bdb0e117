# The kernel for bash is an interactive shell, because only that survives an interrupt or a syntax error with its state.
# It reads this file and then the requests as its input, and writes events to descriptor 61. Its prompts go to
# /dev/null, and each call gets its stdout and stderr anew from 60 and 62.
set +o history -o errtrace
unset HISTFILE TMOUT
BASH_ARGV0=/dev/fd/63 # Scripts compare $0 with BASH_SOURCE before they do anything.
__sandbox_running=

__sandbox_begin() {
	__sandbox_running=true
	__sandbox_status=
	trap '{ __sandbox_failed; } 2>/dev/null' ERR
	builtin printf '{"type":"number_of_executions","execution_count":%d}\n' "$1" >&61
}

__sandbox_end() {
	local status=${__sandbox_status:-$?}
	set +eux +o pipefail
	[[ $__sandbox_running ]] || return 0
	local error= text="the code ended with exit status $status"
	((status == 0)) || error='{"type":"error","name":"ExitStatus","value":"'$status'","traceback":"'$text'"}\n'
	__sandbox_running=
	builtin printf "$error"'{"type":"done"}\n' >&61
}

# Scripts often use exit and set -e. Both end only the code, by an interrupt, and not the shell.
exit() {
	local status=${1:-$?}
	if [[ $BASHPID == "$$" && $status =~ ^-?[0-9]+$ ]]; then
		__sandbox_status=$((status & 255))
		set +o errexit
		trap - INT
		builtin kill -INT $$
	fi 2>/dev/null
	builtin exit "$status"
}

__sandbox_failed() {
	local status=$?
	[[ $- != *e* ]] || exit "$status"
}
