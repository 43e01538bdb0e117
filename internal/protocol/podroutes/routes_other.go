//go:build !linux

package podroutes

import "errors"

func defaultRoutes() ([]route, error) { return nil, errors.ErrUnsupported }
