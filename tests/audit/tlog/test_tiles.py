"""Tile paths, tile encoding, and growing a tree from its partial tiles."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tlog_scales.reader import TilesReader

from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SigningKey
from audit.tlog.merkle import (
    check_consistency,
    check_inclusion,
    compute_root,
    consistency_path,
    inclusion_path,
    leaf_hash,
)
from audit.tlog.notes import sign_checkpoint
from audit.tlog.tiles import (
    Tile,
    TileNodes,
    TreeEdge,
    decode_bundle,
    decode_hashes,
    encode_bundle,
    iter_tiles,
)


def entries(size):
    return [b"entry %d" % number for number in range(size)]


def grown(size, *, by=97):
    """Return the edge, leaf hashes and tiles of a tree built in steps."""
    edge, files = TreeEdge(), {}
    hashes = [leaf_hash(entry) for entry in entries(size)]
    for start in range(0, size, by):
        edge = TreeEdge(edge.size, edge.levels)  # as if saved and reloaded
        files |= dict(edge.extend(hashes[start : start + by]))
        files |= dict(edge.partial_tiles())
    return edge, hashes, files


@pytest.mark.parametrize(
    ("tile", "path"),
    [
        (Tile(0, 0), "tile/0/000"),
        (Tile(0, 1234067), "tile/0/x001/x234/067"),
        (Tile(2, 999, 17), "tile/2/999.p/17"),
        (Tile(None, 1000, 255), "tile/entries/x001/000.p/255"),
        (Tile(63, 1), "tile/63/001"),
    ],
)
def test_tile_path_round_trips(tile, path):
    assert tile.path == path
    assert Tile.from_path(path) == tile


@pytest.mark.parametrize(
    "path",
    [
        "", "tile", "tile/0", "tile/0/0", "tile/0/1000", "tile/64/000", "tile/00/000", "tile/-1/000",
        "tile/0/x000/001", "tile/0/001/002", "tile/0/x001", "tile/0/000.p/0", "tile/0/000.p/256",
        "tile/0/000.p/07", "tile/0/000.p/", "tile/0/000.p", "tile/0/000/", "/tile/0/000",
        "tile/entries/../../checkpoint", "tile/0/\u0661\u0662\u0663", "tile/0/000\n", "tile/entry/000",
        "tile/0/" + "x001/" * 7 + "001", "checkpoint",
    ],
)  # fmt: skip
def test_invalid_tile_path_is_rejected(path):
    with pytest.raises(MalformedDocument):
        Tile.from_path(path)


def test_tile_layout_follows_specification():
    all_tiles = list(iter_tiles(70_000))
    of_level = [[tile for tile in all_tiles if tile.level == level] for level in (None, 0, 1, 2, 3)]
    assert [len(tiles) for tiles in of_level] == [274, 274, 2, 1, 0]
    assert [tiles[-1].width for tiles in of_level[:4]] == [112, 112, 17, 1]
    assert [tile.path for tile in iter_tiles(256)] == [
        "tile/entries/000",
        "tile/0/000",
        "tile/1/000.p/1",
    ]
    assert list(iter_tiles(0)) == []
    new = set(iter_tiles(70_000, start=66_000))
    assert new <= set(all_tiles)
    assert Tile(0, 66_000 // 256) in new
    assert Tile(0, 66_000 // 256 - 1) not in new


def test_incrementally_built_tree_has_correct_tiles_and_root():
    edge, hashes, files = grown(66_000, by=5_000)
    assert edge.root() == compute_root(hashes)
    for tile in iter_tiles(66_000):
        if tile.level is not None:
            assert len(files[tile]) == 32 * tile.width, tile
    assert files[Tile(0, 3)] == b"".join(hashes[3 * 256 : 4 * 256])
    assert files[Tile(1, 0)][:32] == compute_root(hashes[:256])
    assert files[Tile(2, 0, 1)] == compute_root(hashes[:65536])


@settings(max_examples=25, deadline=None)
@given(st.integers(1, 1500), st.data())
def test_proofs_built_from_tiles_verify(size, data):
    edge, hashes, files = grown(size)
    at = TileNodes(size, lambda tile: files[tile])
    index = data.draw(st.integers(0, size - 1))
    old = data.draw(st.integers(1, size))
    check_inclusion(index, size, hashes[index], inclusion_path(index, size, at), edge.root())
    path = consistency_path(old, size, at)
    check_consistency(old, size, path, compute_root(hashes[:old]), edge.root())


def test_proof_for_older_tree_can_use_newer_tiles():
    edge, hashes, files = grown(600)

    def read(tile):
        return files.get(tile) or files[Tile(tile.level, tile.index)]

    at = TileNodes(500, read)
    check_inclusion(7, 500, hashes[7], inclusion_path(7, 500, at), compute_root(hashes[:500]))
    assert edge.size == 600


def test_truncated_tile_is_rejected():
    _, _, files = grown(600)
    at = TileNodes(600, lambda tile: files[tile][:-32])
    with pytest.raises(MalformedDocument, match=r"has only \d+ hashes"):
        inclusion_path(599, 600, at)
    with pytest.raises(MalformedDocument, match="does not consist of"):
        decode_hashes(b"x" * 33)
    with pytest.raises(MalformedDocument, match="does not consist of"):
        decode_hashes(b"")


@given(st.lists(st.binary(max_size=300), max_size=256))
def test_bundle_round_trips(content):
    assert decode_bundle(encode_bundle(content)) == content


def test_bundle_entry_size_limit_is_exact():
    assert decode_bundle(encode_bundle([b"x" * 65_535])) == [b"x" * 65_535]
    with pytest.raises(ValueError, match="does not fit"):
        encode_bundle([b"x" * 65_536])


@pytest.mark.parametrize("data", [b"\x00", b"\x00\x02x", b"\x00\x01xy", b"\x00\x00" * 257])
def test_malformed_bundle_is_rejected(data):
    with pytest.raises(MalformedDocument):
        decode_bundle(data)


def test_edge_that_does_not_match_size_is_rejected():
    with pytest.raises(ValueError, match="partial tiles do not match"):
        TreeEdge(5, [[b"x" * 32] * 4])


def test_another_implementation_reads_tiles_and_verifies_proofs():
    size = 700
    edge, hashes, files = grown(size)
    key = SigningKey.generate("log.example/gatehouse")
    note = sign_checkpoint(Checkpoint(key.name, size, edge.root()), [key], at=0)
    served = {tile.path: data for tile, data in files.items()}
    served["checkpoint"] = bytes(note)
    for tile in iter_tiles(size):
        if tile.level is None:
            first = tile.index * 256
            served[tile.path] = encode_bundle(entries(size)[first : first + tile.width])

    class Backend:
        def get(self, *path):
            return served.get("/".join(path))

    reader = TilesReader(Backend())
    assert reader.get_checkpoint().size == size
    assert reader.calculate_root_hash() == edge.root()
    for index in range(0, size, 13):
        assert reader.get_entry(index) == entries(size)[index]
        reader.get_inclusion_proof(index, size).check(hashes[index], edge.root())
    at = TileNodes(size, lambda tile: files[tile])
    ours = consistency_path(300, size, at)
    assert reader.get_consistency_proof(300, size).node_hashes == ours
