"""Parses and mutates DER while keeping its length fields valid."""


def header(data):
    """Returns the start and end offsets of the first value's content."""
    more = data[1] & 0x7F if data[1] > 0x7F else 0
    return 2 + more, 2 + more + (int.from_bytes(data[2 : 2 + more], "big") if more else data[1])


def encode(tag, content):
    size = len(content).to_bytes(4, "big").lstrip(b"\0")
    return (
        bytes([tag]) + (bytes([len(content)]) if len(content) < 128 else bytes([128 + len(size)]) + size) + content
    )


def children(data):
    """Returns the values nested in a value or string, or none if the content is not DER."""
    rest, found = data[header(data)[0] :], []
    while len(rest) > 1 and header(rest)[1] <= len(rest):
        found, rest = found + [rest[: header(rest)[1]]], rest[header(rest)[1] :]
    return [] if rest else found


def places(data):
    return [()] + [(number, *place) for number, child in enumerate(children(data)) for place in places(child)]


def changed(data, place, change):
    if not place:
        return change(data)
    return encode(
        data[0],
        b"".join(
            changed(each, place[1:], change) if number == place[0] else each
            for number, each in enumerate(children(data))
        ),
    )


def mutate(data, random):
    """Mutates one value at any depth."""

    def change(value):
        tag, content = value[0], value[header(value)[0] :]
        cut = random.randrange(len(content) + 1)
        return random.choice(
            [
                b"",
                value * 2,
                encode(0x30, value),
                encode(tag ^ 0x20, content),
                encode(random.randrange(256), content),
                encode(
                    random.choice(
                        [1, 2, 3, 4, 5, 6, 12, 19, 22, 23, 24, 30, 0x80, 0x81, 0x82, 0x86, 0x87, 0xA0, 0xA1, 0xA4]
                    ),
                    content,
                ),
                encode(tag, b""),
                encode(tag, content[:cut]),
                encode(tag, content[cut:]),
                encode(tag, content * random.choice([2, 40])),
                encode(
                    tag,
                    bytes([random.choice(b"\0\x01\x7f\x80\xff09.")]) * random.choice([1, 2, 9, 70, len(content)]),
                ),
                encode(tag, content[:cut] + random.randbytes(1) + content[cut + 1 :]),
                encode(
                    tag,
                    content[:cut]
                    + bytes([random.choice(b"\xff09./:@*")]) * random.choice([1, 4, 30])
                    + content[cut + random.choice([0, 1, 4]) :],
                ),
                bytes([tag, 0x88]) + b"\xff" * 8 + content,
            ]
        )

    return changed(data, random.choice(places(data)[1:] or [()]), change)
