# SPDX-License-Identifier: BSD-2-Clause
"""Certificates for the API's TLS port, made by `openssl`."""
import datetime
import shutil
import ssl
import subprocess

EC = "EC -pkeyopt ec_paramgen_curve:P-256"
CLIENT, SERVER = "extendedKeyUsage=clientAuth", "extendedKeyUsage=serverAuth"
READ = "nsComment=critical,fairlead-limit:read"
# Only `openssl ca` takes any dates in all releases.
CONFIG = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = any
[any]
organizationName = optional
commonName = optional
"""


def servers_of(names):
    return f"nsComment=critical,fairlead-limit:servers={names}"


class Authority:
    """A new CA in a new folder: ca.pem and ca.key, and NAME.pem and NAME.key for each certificate."""

    def __init__(self, folder, key=EC):
        self.folder, self.new_key = folder, ["-newkey", *key.split(), "-nodes"]
        folder.mkdir()
        (folder / "config").write_text(CONFIG)
        (folder / "index").touch()
        self.openssl("req", "-x509", *self.new_key, "-keyout", "ca.key", "-out", "ca.pem", "-days", "9", "-subj", f"/CN={folder.name}")

    def openssl(self, *words):
        done = subprocess.run(["openssl", *words], cwd=self.folder, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    def issue(self, name, *extensions, subject=None, days=(-1, 2), issuer="ca"):
        """days: its first and last, from now. An issuer that is not the CA follows it in its file. Returns the name."""
        now = datetime.datetime.now(datetime.timezone.utc)
        start, end = ((now + datetime.timedelta(days=day)).strftime("%y%m%d%H%M%SZ") for day in days)
        (self.folder / "extensions").write_text("\n".join(extensions) + "\n")
        self.openssl("req", *self.new_key, "-utf8", "-keyout", f"{name}.key", "-out", "csr", "-subj", subject or f"/CN={name}")
        self.openssl("ca", "-batch", "-notext", "-config", "config", "-cert", f"{issuer}.pem", "-keyfile", f"{issuer}.key",
                     "-in", "csr", "-extfile", "extensions", "-startdate", start, "-enddate", end, "-out", f"{name}.pem")
        if issuer != "ca":
            with open(self.folder / f"{name}.pem", "a") as chain:
                chain.write((self.folder / f"{issuer}.pem").read_text())
        return name

    def options(self, name):
        """For docker, fairlead and fairleadd."""
        return ["--tlsverify", "--tlscacert", self.folder / "ca.pem", "--tlscert", self.folder / f"{name}.pem",
                "--tlskey", self.folder / f"{name}.key"]

    def context(self, name):
        context = ssl.create_default_context(cafile=self.folder / "ca.pem")
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        context.load_cert_chain(self.folder / f"{name}.pem", self.folder / f"{name}.key")
        return context

    def install(self, name, folder):
        """As docker's client expects them. Returns the folder."""
        folder.mkdir(parents=True)
        for source, target in (("ca.pem", "ca.pem"), (f"{name}.pem", "cert.pem"), (f"{name}.key", "key.pem")):
            shutil.copy(self.folder / source, folder / target)
        return folder
