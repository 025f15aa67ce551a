from urllib.request import urlopen

from cais_lab import Lab


def test_web_survives_the_loss_of_a_zone(lab: Lab) -> None:
    lab.service("web", "count 3 balanced runs busybox httpd -f -p $HOST:$PORT")
    url = lab.address("web").url

    lab.inject("outage zone:a")
    lab.expect("web running 0 in a", within=60)
    lab.expect("web stable", within=60)
    with urlopen(url, timeout=60) as response:
        assert b"hello" in response.read()

    lab.heal()
    lab.expect("every worker connected", within=60)
