"""A file's tests run in one process, and slow files start first."""

from types import SimpleNamespace

from tests.support.ordering import sort_tests
from tests.support.xdist_scheduling import SHARED_FIXTURE, ByGroup, write_plan


class Process:
    """A fake xdist worker that records the tests assigned to it."""

    gateway = SimpleNamespace(id="gw")
    shutting_down = False

    def __init__(self, collection):
        self.collection, self.assigned = collection, []

    def send_runtest_some(self, indices):
        self.assigned += [self.collection[index] for index in indices]

    def shutdown(self):
        self.shutting_down = True


def schedule(root, collection, *, slow=(), sharing=()):
    """Return the tests initially assigned to each of two workers."""
    items = [
        SimpleNamespace(
            nodeid=nodeid,
            path=nodeid.partition("::")[0],
            _fixtureinfo=SimpleNamespace(name2fixturedefs={}),
            fixturenames=[SHARED_FIXTURE] if nodeid in sharing else [],
            get_closest_marker={"slow": nodeid in slow}.get,
        )
        for nodeid in collection
    ]
    sort_tests(items)
    collection = [item.nodeid for item in items]
    write_plan(items, root / "plan.json")
    config = SimpleNamespace(
        getvalue={"tx": ["popen"] * 2}.get,
        option=SimpleNamespace(loadscopereorder=True),
    )
    scheduler = ByGroup(config, None, root / "plan.json")
    processes = [Process(collection), Process(collection)]
    for process in processes:
        scheduler.add_node(process)
        scheduler.add_node_collection(process, collection)
    scheduler.schedule()
    return [process.assigned for process in processes]


def node_ids(file, count):
    return [f"{file}::test_it[{number}]" for number in range(count)]


def test_file_stays_together_and_slow_file_starts_first(tmp_path):
    quick, longer, slow = node_ids("quick.py", 4), node_ids("longer.py", 5), node_ids("slow.py", 3)
    assert schedule(tmp_path, [*quick, *longer, *slow], slow=slow[:1]) == [slow, longer]


def test_files_sharing_full_stack_stay_together(tmp_path):
    sharing = [*node_ids("test_wire.py", 2), *node_ids("test_clock.py", 2)]
    alone, longer = node_ids("test_log.py", 3), node_ids("longer.py", 6)
    assigned = schedule(tmp_path, [*alone, *longer, *sharing], slow=sharing, sharing=sharing)
    assert assigned == [sorted(sharing), longer]
