#!/usr/bin/env python3
"""Who gets in with which certificate, at real members; and the drills of docs/security.md, from its own commands.

Takes holdfast, holdfastd and openssl from PATH, and etcdctl from `scripts/setup tests`.
"""
import http.client
import re
import ssl
import threading
import time
import unittest

from rig import tier
from rig.namespaces import isolate
from operator_desk import AUTHORITY, HTTP, LEAF, ROOT, TLS_1_2, TLS_1_3, TOKEN, Desk, blocks_under, cluster_of

ETCDCTL = f"ETCDCTL_API=3 {ROOT}/build/tools/etcd-client/usr/bin/etcdctl --endpoints https://127.0.0.1:2379"
PUT = {"key": "YXBwL2s=", "value": "dg=="}  # app/k, v
USERS = """
holdfast user add root --no-password
holdfast role add app
holdfast role grant-permission app readwrite --prefix app/
holdfast user add me --no-password
holdfast user grant-role me app
echo a-password-of-this-test >alice.password
holdfast user add alice --new-password-file alice.password
holdfast user grant-role alice app
holdfast put app/greeting hello
holdfast auth enable
"""


@tier("all", "operations.certificates", alone=True)
class OtherAuthorities(Desk):
    def setUp(self) -> None:
        super().setUp()
        self.environment["CLUSTER"] = cluster_of(1)
        self.issue("root", "/O=Example Inc/CN=Example Root", days=900)
        self.issue("issuing", "/O=Example Inc/CN=Example Issuing", "root", AUTHORITY, days=800)
        self.issue("n1", f"/CN=n1/OU=member/O={TOKEN}", "issuing", LEAF)

    def serve(self, authorities: str) -> None:
        self.do(f"cat {authorities} >n1/ca.crt")
        self.start(1, self.member(1, "--join=false", certs="n1"))

    def test_the_subject_decides(self) -> None:
        self.serve("root/tls.crt")
        subjects = {"/CN=app": True, "/O=system:masters/CN=app": True, "/O=Example Inc/OU=Payments/CN=n1": True,
                    f"/O={TOKEN}/CN=n1": True, f"/CN=app/OU=client/O={TOKEN}": True,
                    f"/CN=n1/OU=Payments/OU=member/O={TOKEN}": True,
                    "/CN=app/OU=client/O=other": False, "/CN=n1/OU=member/O=other": False, "/CN=app/OU=client": False,
                    "/CN=n1/OU=member": False, "/CN=app/OU=Payments/OU=client/O=other": False}
        for subject, admitted in subjects.items():
            with self.subTest(subject):
                self.issue("app", subject, "issuing", LEAF)
                self.assertEqual([self.admits("app"), self.admits("app", TLS_1_2)], [admitted, admitted])
                self.peer_port_refuses("app")
        self.logs(1, r"is of the cluster 'other'.*port=\"etcd\"")
        self.issue("app", "/O=system:masters/CN=app", "issuing", LEAF)
        self.do("cp root/tls.crt app/ca.crt; holdfast --certs app put k v")
        self.refused(self.member(1, certs="app").replace("data/n1", "data/other"), "cert member n1 --cluster-token")

    def test_an_intermediate_alone_admits_only_whom_it_has_signed(self) -> None:
        self.do("openssl x509 -in issuing/tls.crt -out issuing.crt")
        self.serve("issuing.crt")
        self.issue("sibling", "/O=Example Inc/CN=Example Issuing", "root", AUTHORITY)
        self.issue("leaf", "/CN=leaf", "issuing", LEAF)
        for by, admitted in {"issuing": True, "root": False, "sibling": False, "leaf": False}.items():
            self.issue("app", "/CN=app", by, LEAF)
            self.assertEqual(self.admits("app"), admitted, by)

    def test_only_the_client_ports_take_tls_1_2(self) -> None:
        self.serve("root/tls.crt")
        for key in ("rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-384"):
            self.issue("app", "/CN=app", "issuing", LEAF, key=key)
            self.assertTrue(self.admits("app", TLS_1_2) and self.admits("app", TLS_1_3), key)
        self.assertFalse(self.admits("", TLS_1_2))
        self.peer_port_refuses("n1", TLS_1_2)
        older = "openssl s_client -connect 127.0.0.1:7400 -cert n1/tls.crt -cert_chain n1/tls.crt -key n1/tls.key"
        self.do(f"{older} -tls1_2")
        self.refused(f"{older} -tls1_2 -cipher ECDHE-ECDSA-AES128-SHA", "alert handshake failure")
        self.refused(f"{older} -tls1_1 -cipher DEFAULT@SECLEVEL=0", "alert protocol version")
        self.logs(1, r"before 1\.2")

    def test_the_earliest_end_is_told(self) -> None:
        def days_left() -> int:
            link = self.connect(port=HTTP)
            link.request("GET", "/metrics")
            page = link.getresponse().read().decode()
            end_s = re.findall(r"^holdfast_certificate_expiry_timestamp_seconds (\d+)$", page, re.M)[0]
            return round((int(end_s) - time.time()) / 86400)

        def renew(by: str, days: int) -> None:
            self.issue("next", f"/CN=n1/OU=member/O={TOKEN}", by, LEAF, days=days)
            self.change_files("cp next/tls.* n1/")

        # An authority of the same name that has signed nothing here, as during a rotation.
        self.issue("stale", "/O=Example Inc/CN=Example Root", days=1)
        self.serve("stale/tls.crt root/tls.crt")
        self.assertEqual(days_left(), 400)
        self.issue("ending", "/CN=Ending", "root", AUTHORITY, days=10)
        renew("ending", 400)
        self.assertEqual(days_left(), 10)
        self.eventually("holdfast --certs n1 status || true", r"CA 'Ending' .* expires in (9|10) days")
        renew("issuing", 20)
        self.assertEqual(days_left(), 20)
        self.eventually("holdfast --certs n1 status", "^healthy")

    def test_holdfast_cert_signs_with_them(self) -> None:
        self.issue("plain", "/CN=etcd-ca", "root", AUTHORITY, "subjectKeyIdentifier=none", key="ed25519")
        self.do("mkdir -m 700 pki; cat root/tls.crt plain/tls.crt >pki/ca.crt; cp plain/tls.key pki/ca.key")
        self.refused("holdfast cert member n1 --dir pki", "give --cluster-token")
        self.do(*blocks_under("An existing CA"))
        self.do("holdfast cert member n1 --dir pki; holdfast cert client app --dir pki")
        self.do("cp root/tls.crt pki/n1/ca.crt; cp root/tls.crt pki/app/ca.crt")
        self.start(1, self.member(1, "--join=false", certs="pki"))
        self.do("holdfast --certs pki/app put k v")


@tier("all", "operations.certificates", alone=True)
class OwnAuthority(Desk):
    def found(self, *numbers: int, flags: str = "") -> None:
        self.environment.update(CLUSTER=cluster_of(*numbers), HOLDFAST_CERTS="certs/me",
                                HOLDFAST_ENDPOINTS=",".join(f"127.0.0.{n}:7400" for n in numbers))
        self.do(f"""export HOLDFAST_CERTS=; holdfast cert ca --cluster-token {TOKEN}
                    for name in n1 n2 n3; do holdfast cert member $name; done
                    for name in me root bob; do holdfast cert client $name; done""")
        for n in numbers:
            self.start(n, self.member(n, flags))
        self.do("holdfast init")
        self.eventually("holdfast status", "^healthy")

    def restore(self, token: str, *numbers: int) -> None:
        self.environment["CLUSTER"] = cluster_of(*numbers)
        for n in numbers:
            self.do(f"holdfast snapshot restore s.snap --name n{n} --data-dir data/n{n} --cluster-token {token} "
                    "--initial-cluster $CLUSTER")
            self.start(n, self.member(n, token=token))

    def test_all_disks_are_lost_and_then_the_authority_is_rotated(self) -> None:
        self.found(1, 2, 3)
        self.do("holdfast cert revoke bob" + USERS)
        save, restore, check = blocks_under("Restoring with certificates")
        self.do(save + "cp -a certs before")
        self.lose_disks(1, 2, 3)
        for n in (1, 2, 3):
            prepare, flags = restore.replace("n1", f"n{n}").split("holdfastd")
            self.do(prepare)
            self.start(n, "holdfastd" + flags)
        self.eventually(check, r"(?s)^healthy.*^hello$")
        self.do("diff -r certs before; holdfast --user alice --password-file alice.password put app/k v")
        self.do(f"{ETCDCTL} --cacert certs/ca.crt --cert certs/me/tls.crt --key certs/me/tls.key put app/k v")
        self.refused("holdfast get other", "'me' may not read")
        self.refused("holdfast --certs certs/bob get app/k", "was revoked")

        make, *steps = blocks_under("Rotating the CA")
        self.do(make)
        for step in steps:
            self.change_files(make.splitlines()[0] + "\n" + step)
            self.do("holdfast put app/k v")
        self.assertFalse(any(self.admits("before/me", n=n) for n in (1, 2, 3)))
        self.lose_disks(3)
        self.start(3, self.member(3, token="ANOTHER-WORD"))
        self.eventually("holdfast --certs certs/root member replace n3 --wait")
        self.kill(3)
        self.start(3, self.member(3, token="ANOTHER-WORD"))
        self.eventually("holdfast status", "^healthy")
        self.assertEqual(self.do("stat -c %a certs certs/ca.crt certs/ca.key certs/me").split(),
                         ["711", "644", "600", "700"])

    def test_a_restore_lets_nobody_in_who_was_out(self) -> None:
        self.found(1, 2, 3)
        self.do("holdfast put k old; holdfast member remove n3; holdfast snapshot save s.snap")
        self.do("holdfast cert client eve --cluster-token other; holdfast cert client new --cluster-token second")
        self.kill(3)
        self.lose_disks(1)
        # n2 of the old cluster runs on, where the new cluster expects its own n2.
        self.environment.update(CLUSTER=cluster_of(1, 2), HOLDFAST_ENDPOINTS="127.0.0.1:7400")
        self.do("holdfast snapshot restore s.snap --name n1 --data-dir data/n1 --cluster-token second "
                "--initial-cluster $CLUSTER")
        self.start(1, self.member(1, token="second"))
        self.refused("holdfast --timeout 2s put k new", "no quorum|no leader")
        self.lose_disks(2)
        self.do("holdfast snapshot restore s.snap --name n2 --data-dir data/n2 --cluster-token second "
                "--initial-cluster $CLUSTER")
        self.start(2, self.member(2, token="second"))
        self.eventually("holdfast get k", "^old$")
        self.assertEqual([self.admits(f"certs/{name}") for name in ("me", "n2", "n3", "eve", "new")],
                         [True, True, False, False, False])

        self.eventually("holdfast member remove n2")
        self.wait_until("n2 is refused", lambda: not self.admits("certs/n2"))
        self.do("holdfast snapshot save s.snap")
        self.lose_disks(1, 2)
        self.refused(f"holdfast snapshot restore s.snap --name n1 --data-dir data/n1 --cluster-token {TOKEN} "
                     "--initial-cluster $CLUSTER", "before an earlier restore")
        self.restore("third", 1)
        self.assertEqual([self.admits(f"certs/{name}") for name in ("me", "n2", "n3")], [True, False, False])
        self.eventually("holdfast member add n3 --learner --peer-address 127.0.0.3:7401")
        self.wait_until("n3 is admitted", lambda: self.admits("certs/n3"))

        self.kill(1)
        self.do("holdfast cert member n1 --cluster-token other")
        self.refused(self.member(1, token="third"), "of the cluster 'other'")
        self.do("holdfast cert member n1 --cluster-token second")
        self.start(1, self.member(1, token="third"))
        self.assertEqual([self.admits("certs/new"), self.admits("certs/me")], [True, False])

    def test_a_password_is_enough_only_if_the_flag_says_so(self) -> None:
        self.found(1)
        self.do(USERS)
        self.refused(*blocks_under("A password without a certificate"), "--client-cert-auth=false")
        self.assertFalse(self.admits() or self.admits(version=TLS_1_2))

    def test_a_password_is_enough_only_while_authentication_is_on(self) -> None:
        self.found(1, 2, 3, flags="--client-cert-auth=false")
        self.assertFalse(self.admits() or self.admits(version=TLS_1_2))
        self.logs(1, "while authentication is off")
        self.do("holdfast cert revoke bob" + USERS)
        self.wait_until("all admit", lambda: all(self.admits(version=TLS_1_2, n=n) for n in (1, 2, 3)))
        self.assertEqual(self.do(*blocks_under("A password without a certificate")), "hello\n")
        self.do(f"{ETCDCTL} --cacert certs/ca.crt --user alice:$(cat alice.password) put app/k v")
        self.refused("holdfast --certs trust --user alice --password-file alice.password get other", "may not read")
        self.refused("HOLDFAST_PASSWORD=wrong holdfast --certs trust --user alice get app/k", "password is wrong")
        self.assertEqual(self.do("holdfast get app/k"), "v\n")
        self.wait_until("bob is refused", lambda: not self.admits("certs/bob"))
        self.peer_port_refuses("")
        login = {"name": "alice", "password": "a-password-of-this-test"}
        idle = self.connect()
        token = self.call(idle, "auth/authenticate", login)["token"]
        for n in (1, 2, 3):
            self.assertIn("header", self.call(self.connect(n=n), "kv/put", PUT, token))
            self.assertNotIn("header", self.call(self.connect(n=n), "kv/put", PUT, "invented"))

        # Callers without a login go on asking while authentication is turned off, until they are cut off.
        served: list[object] = []

        def insist(n: int, path: str, asking: threading.Event) -> None:
            link = self.connect(n=n)
            try:
                while "header" not in (answer := self.call(link, path, {"key": PUT["key"]})):
                    asking.set()
                    time.sleep(0.005)
                served.append(answer)
            except (ssl.SSLError, ConnectionError, http.client.IncompleteRead):
                pass

        callers = []
        for n in (1, 2, 3):
            for path in ("kv/put", "kv/range"):
                asking = threading.Event()
                callers.append(threading.Thread(target=insist, args=(n, path, asking), daemon=True))
                callers[-1].start()
                self.wait_until("it asks", asking.is_set)
        self.do("holdfast --certs certs/root auth disable")
        self.wait_until("all are cut off", lambda: not any(each.is_alive() for each in callers))
        self.assertEqual(served, [])
        self.assertEqual(idle.sock.recv(1), b"")
        self.assertFalse(self.admits())
        self.assertTrue(self.admits("certs/me"))


if __name__ == "__main__":
    isolate()
    unittest.main()
