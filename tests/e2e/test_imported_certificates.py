"""AWS Certificate Manager's clients import certificates from files that openssl wrote."""
import base64
import subprocess

import pytest

import harness
from harness import wait_until

LAB = ("--workers", "1")


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    """A private CA and a certificate that it signed: root.pem, cert.pem, key.pem."""
    path = tmp_path_factory.mktemp("files")
    new = ("-newkey", "rsa:2048", "-nodes")
    openssl("req", "-x509", *new, "-days", "30", "-subj", "/O=Example/CN=Root", "-keyout", path / "root.key", "-out", path / "root.pem")
    openssl("req", *new, "-subj", "/CN=example.com", "-keyout", path / "key.pem", "-out", path / "request.pem")
    (path / "extensions").write_text("subjectAltName=DNS:example.com,DNS:www.example.com\nextendedKeyUsage=serverAuth\n")
    openssl("x509", "-req", "-in", path / "request.pem", "-days", "30", "-extfile", path / "extensions", "-CA", path / "root.pem",
            "-CAkey", path / "root.key", "-set_serial", "7", "-out", path / "cert.pem")
    return path


def import_certificate(lab, files, *words):
    return lab.aws("import-certificate", "--certificate", f"fileb://{files / 'cert.pem'}", "--private-key", f"fileb://{files / 'key.pem'}",
                   "--certificate-chain", f"fileb://{files / 'root.pem'}", *words, service="acm")["CertificateArn"]


def test_the_cli_imports_describes_renews_and_deletes_one(lab, files):
    arn = import_certificate(lab, files, "--tags", "Key=for,Value=web")
    told = lab.aws("describe-certificate", "--certificate-arn", arn, service="acm")["Certificate"]
    assert told["DomainName"] == "example.com" and told["SubjectAlternativeNames"] == ["example.com", "www.example.com"]
    assert (told["Issuer"], told["Status"], told["KeyAlgorithm"]) == ("Example", "ISSUED", "RSA_2048")
    assert lab.aws("get-certificate", "--certificate-arn", arn, service="acm") == {
        "Certificate": (files / "cert.pem").read_text(), "CertificateChain": (files / "root.pem").read_text()}
    assert import_certificate(lab, files, "--certificate-arn", arn) == arn
    assert lab.aws("list-tags-for-certificate", "--certificate-arn", arn, service="acm")["Tags"] == [{"Key": "for", "Value": "web"}]
    assert [one["CertificateArn"] for one in lab.aws("list-certificates", service="acm")["CertificateSummaryList"]] == [arn]
    lab.aws("delete-certificate", "--certificate-arn", arn, service="acm")
    assert lab.aws("list-certificates", service="acm")["CertificateSummaryList"] == []


def test_a_typed_client_learns_what_is_wrong(lab, files):
    acm = lab.client(service="acm")
    certificate, key = (files / "cert.pem").read_bytes(), (files / "key.pem").read_bytes()
    with pytest.raises(acm.exceptions.ClientError, match="PrivateKey does not belong to the certificate"):
        acm.import_certificate(Certificate=certificate, PrivateKey=(files / "root.key").read_bytes())
    with pytest.raises(acm.exceptions.ClientError, match="The others belong in CertificateChain"):
        acm.import_certificate(Certificate=certificate + (files / "root.pem").read_bytes(), PrivateKey=key)
    with pytest.raises(acm.exceptions.ResourceNotFoundException):
        acm.describe_certificate(CertificateArn=f"arn:aws:acm:us-east-1:000000000000:certificate/{'0' * 8}-0000-0000-0000-{'0' * 12}")
    with pytest.raises(acm.exceptions.InvalidArnException):
        acm.delete_certificate(CertificateArn="arn:aws:acm:us-east-1:000000000000:certificate/none")
    with pytest.raises(acm.exceptions.InvalidParameterException, match="ValidationMethod EMAIL is not supported"):
        acm.request_certificate(DomainName="example.com", ValidationMethod="EMAIL")


def test_its_key_is_in_no_log_and_no_dump(lab, files):
    arn = import_certificate(lab, files)
    lines = (files / "key.pem").read_text().splitlines()[1:-1]
    forms = (lines[5], lines[5].encode().hex(), base64.b64encode((files / "key.pem").read_bytes()).decode()[400:440])
    for log, text in harness.logs_below(lab.directory).items():
        assert not any(form in text for form in forms), log
    for name in lab.managers():
        def dumped(name=name):
            dump = lab.run_cais("storage", "check", lab.directory / name, "--dump").stdout
            return dump if f'"id":"{arn[-36:]}"' in dump else None
        dump = wait_until("the dump has it", dumped)
        assert '"private_key":"(not shown)"' in dump and not any(form in dump for form in forms)
