# Drillbook: pip, requests and httpx bring their own CAs in the package certifi. As on Debian, they get the system's
# instead, which include the CA of the drill's download proxy. REQUESTS_CA_BUNDLE would not do: sudo, ssh and systemd
# drop it, and it overrides the CA that a program sets for its session with etcd.
class _SystemCertifi:
    BUNDLE = "/etc/ssl/certs/ca-certificates.crt"

    def find_spec(self, name, path=None, target=None):
        if not ("." + name).endswith(".certifi.core"):
            return None

        from importlib.machinery import ModuleSpec

        return ModuleSpec(name, self)

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        module.where = module.old_where = lambda: self.BUNDLE
        module.contents = self.read_bundle

    def read_bundle(self):
        with open(self.BUNDLE) as bundle:
            return bundle.read()


__import__("sys").meta_path.insert(0, _SystemCertifi())
