package toolserver

import "context"

// Deprecated: Use Options.Run.
func Run(ctx context.Context, addr, workdir string) error {
	return Options{Addr: addr, Workdir: workdir, MaxSaved: DefaultMaxSaved}.Run(ctx)
}
