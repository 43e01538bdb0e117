"""How a Sandbox object learns that its sandbox has lost files."""

from dataclasses import dataclass

# With this header, the gateway refuses a request if the sandbox has lost files since. Its refusal has the new ID.
FILES_HEADER = "Omnia-Files-Id"


@dataclass
class KnownFiles:
    """The ID of the files that a Sandbox object assumes. All copies of its Front share it."""

    id: str | None = None

    @property
    def headers(self) -> dict[str, str]:
        return {FILES_HEADER: self.id} if self.id else {}
