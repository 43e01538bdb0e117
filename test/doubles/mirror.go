package doubles

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
)

// MirrorURL is the address of the flat apt repository at PackagesHost.
const MirrorURL = "https://" + PackagesHost + "/debian"

// MirroredPackages are the packages of NewMirror. Installing one needs more than a root without capabilities may do.
const MirroredPackages = "tmux openssh-client sudo nginx redis-server cron postgresql"

// mirrorScript downloads the packages into the folder debian, and writes their index. Because apt is told that nothing
// is installed, the dependencies are complete for any image of this machine's Debian release.
const mirrorScript = `exec 9>lock; flock 9
test ! -e debian/Packages || exit 0
mkdir -p debian/partial
apt-get update
apt-get install --download-only --yes --no-install-recommends -o Dir::State::status=/dev/null \
	-o Dir::Cache::archives="$PWD/debian" -o Debug::NoLocking=true -o APT::Sandbox::User=root ` + MirroredPackages + `
cd debian
for downloaded in *.deb; do
	file=$(dpkg-deb --field "$downloaded" Package).deb # apt's own names have escapes, which it would unescape
	test "$downloaded" = "$file" || mv "$downloaded" "$file"
	dpkg-deb --field "$file"
	printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" $(wc -c <"$file") $(sha256sum "$file" | cut -c-64)
done >Packages.partial
mv Packages.partial Packages`

// NewMirror serves Debian's own MirroredPackages and their dependencies at the path of MirrorURL. The first time it
// downloads them, into a new folder below cache.
func NewMirror(ctx context.Context, cache string) (http.Handler, error) {
	dir := filepath.Join(cache, fmt.Sprintf("mirror-%.4x", sha256.Sum256([]byte(mirrorScript))))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if _, err := runScript(ctx, dir, mirrorScript); err != nil {
		return nil, fmt.Errorf("downloading the mirror's packages: %w", err)
	}
	return http.FileServer(http.Dir(dir)), nil
}
