package doubles

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing/fstest"
)

// PackagesHost is the name of a Python index at /simple with the wheel coins, and of a flat apt repository at /debian with the package greeter.
const PackagesHost = "packages.example.com"

const debianScript = `mkdir -p debian greeter/DEBIAN greeter/usr/bin
printf '#!/bin/sh\necho greetings\n' >greeter/usr/bin/greeter
chmod -R 755 greeter
printf 'Package: greeter\nVersion: 1.0\nArchitecture: all\nMaintainer: Mirror <mirror@example.com>\nDescription: greets\n' >greeter/DEBIAN/control
dpkg-deb --root-owner-group --build greeter debian/greeter.deb
cd debian
cp ../greeter/DEBIAN/control Packages
printf 'Filename: ./greeter.deb\nSize: %s\nSHA256: %s\n' $(wc -c <greeter.deb) $(sha256sum greeter.deb | cut -c-64) >>Packages`

var wheel = fstest.MapFS{
	"coins.py":                     {Data: []byte("def cents(price):\n    return round(price * 100)\n")},
	"coins-1.0.dist-info/METADATA": {Data: []byte("Metadata-Version: 2.1\nName: coins\nVersion: 1.0\n")},
	"coins-1.0.dist-info/WHEEL":    {Data: []byte("Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")},
	"coins-1.0.dist-info/RECORD":   {},
}

// NewPackages builds the packages of PackagesHost in an empty folder, and serves them. pip takes a listed folder for a page of an index.
func NewPackages(ctx context.Context, dir string) (http.Handler, error) {
	if _, err := runScript(ctx, dir, "mkdir -p simple/coins\n"+debianScript); err != nil {
		return nil, fmt.Errorf("building the apt repository: %w", err)
	}
	file, err := os.Create(filepath.Join(dir, "simple/coins/coins-1.0-py3-none-any.whl"))
	if err != nil {
		return nil, err
	}
	archive := zip.NewWriter(file)
	return http.FileServer(http.Dir(dir)), errors.Join(archive.AddFS(wheel), archive.Close(), file.Close())
}
