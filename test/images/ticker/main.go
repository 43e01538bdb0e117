// Command ticker is a sandbox that sends a line each second for as long as somebody listens: at /stream as the body of an answer, and at /socket over a
// WebSocket, where the line is the first message that it got. It refuses to end a stream.
package main

import (
	"io"
	"log"
	"net/http"
	"time"

	"golang.org/x/net/websocket"
)

func main() {
	http.HandleFunc("/healthz", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/stream", func(w http.ResponseWriter, _ *http.Request) { tick(w, "tick") })
	http.Handle("/socket", websocket.Handler(func(socket *websocket.Conn) {
		var line string
		if websocket.Message.Receive(socket, &line) == nil {
			tick(socket, line)
		}
	}))
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func tick(to io.Writer, line string) {
	for range time.Tick(time.Second) {
		if _, err := io.WriteString(to, line+"\n"); err != nil {
			return
		}
		if buffered, ok := to.(http.Flusher); ok {
			buffered.Flush()
		}
	}
}
