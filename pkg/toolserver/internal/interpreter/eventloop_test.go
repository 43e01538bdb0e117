package interpreter

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/waittest"
)

// readFrom returns all that a server of the code sends.
func (p python) readFrom(port string) string {
	p.t.Helper()
	connection, err := net.Dial("tcp", "127.0.0.1:"+port)
	require.NoError(p.t, err)
	defer func() { _ = connection.Close() }()
	require.NoError(p.t, connection.SetDeadline(time.Now().Add(waittest.Patience)))
	answer, err := io.ReadAll(connection)
	require.NoError(p.t, err)
	return string(answer)
}

// startAsyncServer starts a server that answers with the variable named answer, after more output than a pipe holds.
const startAsyncServer = `import asyncio, sys
answer = "hello"
def respond(reader, writer):
    print("x" * 200_000)
    display("x" * 200_000)
    writer.write(str(answer).encode())
    writer.close()
server = await asyncio.start_server(respond, "127.0.0.1", 0)
server.sockets[0].getsockname()[1]`

// The checks share a kernel, because IPython takes long to start.
func TestEventLoop_GoesOnBetweenCalls(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) python{
		"as installed": newPython, "without IPython": newPythonWithoutIPython,
	} {
		t.Run(name, func(t *testing.T) {
			p := start(t)
			port := p.succeed(startAsyncServer)
			require.Equal(t, "hello", p.readFrom(port))
			checkCodeWithoutAwaitSharesTheLoop(t, p, port)
			checkTimeoutCancelsOnlyItsOwnCode(t, p, port)
			checkAwaitWorksAfterCodeTakesTheLoop(t, p)
		})
	}
}

func checkCodeWithoutAwaitSharesTheLoop(t *testing.T, p python, port string) {
	p.succeed("async def change(to):\n    global answer\n    answer = to")
	for _, step := range [][2]string{
		{"task = asyncio.create_task(change('task'))", "task"},
		{"asyncio.run(change('run'))", "run"},
		{"task = asyncio.ensure_future(change('future'))", "future"},
		{"loop = asyncio.get_event_loop(); timer = loop.call_later(0, globals().update, {'answer': 1})", "1"},
		{"loop.run_until_complete(change('complete'))", "complete"},
		{"answer = 'exit'; handle = loop.call_soon(sys.exit)", "exit"},
		{"answer = 'stop'; handle = loop.call_soon(loop.stop)", "stop"},
	} {
		assert.Equal(t, outcome{}, p.run(step[0]), step[0])
		assert.Equal(t, step[1], p.readFrom(port), step[0])
	}
}

func checkTimeoutCancelsOnlyItsOwnCode(t *testing.T, p python, port string) {
	assert.Equal(t, ErrorTimeout, p.run(`proceed, ended = asyncio.Event(), asyncio.Event()
try:
    asyncio.get_running_loop().call_soon(print, "time is up")
    await asyncio.Event().wait()
finally:
    answer = "cancelled"
    await proceed.wait()
    ended.set()`).failure.Name)
	require.Equal(t, "cancelled", p.readFrom(port))
	assert.Equal(t, outcome{text: "True"}, p.run("proceed.set()\nawait ended.wait()"))
}

func checkAwaitWorksAfterCodeTakesTheLoop(t *testing.T, p python) {
	p.succeed("import multiprocessing, threading")
	for _, code := range []string{
		"asyncio.get_event_loop().close()",
		`loop = asyncio.get_event_loop()
def is_shared(_):
    try: return asyncio.get_event_loop() is loop
    except RuntimeError: return False
with multiprocessing.Pool(1) as pool: assert pool.map(is_shared, [0]) == [False]`,
		`threading.Thread(target=loop.run_forever, daemon=True).start()
asyncio.run_coroutine_threadsafe(asyncio.sleep(0), loop).result()`,
		"own = asyncio.new_event_loop(); asyncio.set_event_loop(own)",
		"assert asyncio.get_event_loop() is own",
	} {
		p.succeed(code)
		assert.Equal(t, "1", p.succeed("await asyncio.sleep(0, 1)"), code)
	}
}
