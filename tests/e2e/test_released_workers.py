"""This version resumes the workers that released versions have left, with their volumes, database and compose project."""
import pytest

import databases
import released
import released_labs

pytestmark = pytest.mark.skipif(bool(databases.missing()), reason=str(databases.missing()))


@pytest.mark.parametrize("source", released.stored("workers"), ids=released.name_of)
def test_volumes_have_their_files_and_the_database_its_rows(source, fresh_lab, tmp_path):
    with released_labs.opened(source, fresh_lab):
        shop = released_labs.Shop(fresh_lab, tmp_path / "shop")
        shop.define(tmp_path / "images").up()
        shop.wait_protected()
        assert shop.contents() == released.load(source / "expected.json.xz")
        assert shop.sql("insert into orders values (0)") == "INSERT 0 1"
