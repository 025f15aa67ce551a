"""What the harness reads about processes, on which other tests base their verdicts."""
import subprocess

import harness


def test_the_environment_of_a_process_is_found_during_exec():
    again = 'exec /bin/sh -c "$0" "$0"'
    with subprocess.Popen(["/bin/sh", "-c", again, again], env={"MARK": "here"}) as child:
        try:
            assert {harness.environment_of(child.pid)[0].get("MARK") for _ in range(1000)} == {"here"}
        finally:
            child.kill()
