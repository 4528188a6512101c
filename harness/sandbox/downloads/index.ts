/** Downloads for the machines of a site with `baseImage`, which have no other way to the external network. */
export { DownloadProxy } from "./download-proxy.ts";
