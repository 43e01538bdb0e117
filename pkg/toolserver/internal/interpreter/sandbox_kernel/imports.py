"""Lets a Python that is already running import what was installed since its start, and patches modules on import."""

from __future__ import annotations

import importlib.machinery
import os
import site
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any


def list_folder(folder: str) -> dict[str, int] | None:
    """Returns the names in a folder, with the modification times of .pth files; None if it cannot be read."""
    try:
        names = os.listdir(folder)
    except OSError:
        return None
    listing = dict.fromkeys(names, 0)
    for name in names:
        if name.endswith(".pth") and not name.startswith("."):
            with suppress(OSError):
                listing[name] = os.stat(os.path.join(folder, name)).st_mtime_ns or 1
    return listing


class Sites:
    """Repeats what the module site does at the start, for the site folders and .pth files that have appeared since.

    It is the first finder of sys.meta_path, because code may install a package and import it in the same call.
    """

    def __init__(self) -> None:
        user = [site.getusersitepackages()] if site.ENABLE_USER_SITE else []
        self.listings = {folder: list_folder(folder) for folder in user + site.getsitepackages()}
        self.changed = False

    def refresh_all(self) -> None:
        """Also refreshes namespace packages. That imports modules itself, so it is not safe during an import."""
        self.refresh()
        if self.changed:
            self.changed = False
            with suppress(Exception):  # the working folder may hide one of these modules
                importlib.invalidate_caches()

    def find_spec(self, _name: str, path: object = None, _target: object = None) -> None:
        if path is None:  # not a submodule
            self.refresh()

    def refresh(self) -> None:
        for folder in self.listings:
            before = self.listings[folder]
            now = list_folder(folder)
            if now is None or now == before:
                continue
            self.listings[folder] = now  # first, because a .pth file may import
            self.changed = True
            if before is None and folder not in sys.path:
                self.add_to_path(folder)
            for name, modified in sorted(now.items()):
                if modified and modified != (before or {}).get(name):
                    with suppress(OSError, ValueError):  # a broken file must not break every call
                        site.addpackage(folder, name, set(sys.path))

    def add_to_path(self, folder: str) -> None:
        """Keeps the order of a new Python, in which the user's packages hide those of the image."""
        folders = list(self.listings)
        later = folders[folders.index(folder) + 1 :]
        position = next((i for i, path in enumerate(sys.path) if path in later), len(sys.path))
        sys.path.insert(position, folder)


class Retry:
    """The last finder of sys.meta_path. It asks the others again, without what they have cached about folders."""

    def __init__(self, sites: Sites) -> None:
        self.sites = sites
        self.searching = False

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> importlib.machinery.ModuleSpec | None:
        if self.searching:  # Python holds its import lock, so this is the same thread
            return None
        self.searching = True
        try:
            self.sites.refresh()
            if hasattr(path, "_last_parent_path"):  # a namespace package, which may have got another folder
                path._last_parent_path = None
            for folder, cached in list(sys.path_importer_cache.items()):
                if cached is None:  # the folder did not exist
                    sys.path_importer_cache.pop(folder, None)
                elif isinstance(cached, importlib.machinery.FileFinder):
                    cached.invalidate_caches()
            specs = (finder.find_spec(name, path, target) for finder in sys.meta_path if hasattr(finder, "find_spec"))
            return next(filter(None, specs), None)
        finally:
            self.searching = False


def follow_installations(sites: Sites) -> None:
    finders: list[Any] = sys.meta_path
    finders.insert(0, sites)
    finders.append(Retry(sites))


class Patch:
    """A finder that changes a module right after its import, so that only code that uses the module pays for it."""

    def __init__(self, name: str, change: Callable[[Any], None]) -> None:
        self.name = name
        self.change = change

    def find_spec(self, name: str, path: Any = None, _target: object = None) -> importlib.machinery.ModuleSpec | None:
        spec = importlib.machinery.PathFinder.find_spec(name, path) if name == self.name else None
        if spec is None or spec.loader is None:
            return None
        loader: Any = spec.loader
        load = loader.exec_module

        def load_and_change(module: Any) -> None:
            load(module)
            self.change(module)

        loader.exec_module = load_and_change
        return spec


def patch(name: str, change: Callable[[Any], None]) -> None:
    if name in sys.modules:
        change(sys.modules[name])
    else:
        finder: Any = Patch(name, change)
        sys.meta_path.insert(0, finder)
