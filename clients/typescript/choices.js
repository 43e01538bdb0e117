// The image, size, volumes and network that a caller chooses for one sandbox.
import { wrongOption } from "./options.js";

export const mib = 2 ** 20;
/** In a list of hosts, this allows all that the Connections do. */
export const allHosts = "*";
const maxGPUs = 64;
const volumePattern = /^([a-z0-9-]+)(?::(\/[^:]*))?(?::(ro|rw))?$/;
const quantityPattern = /^(\d+\.?\d*|\.\d+)(?:([eE][-+]?\d{1,2})|([KMGTPE]i|[numkMGTPE])?)$/;
/** @type {Record<string, number>} */
const factors = Object.fromEntries([
  ...["n", "u", "m", "", "k", "M", "G", "T", "P", "E"].map((unit, i) => [unit, 1000 ** (i - 3)]),
  ...["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"].map((unit, i) => [unit, 1024 ** (i + 1)]),
]);

/**
 * @typedef {{image?: string, cpu?: string, memory?: string, disk?: string, noNetwork?: true,
 *   sharedMemory?: string, snapshot?: string, hosts?: {allow: string[]}, group?: object,
 *   volumes?: VolumeMount[], gpus?: number}} Choices
 * @typedef {{name: string, mountPath?: string, access?: string}} VolumeMount
 */

/**
 * Returns the value of a Kubernetes quantity such as "500m" or "2Gi", or NaN if it is not one.
 * @param {unknown} text
 */
export function amount(text) {
  const match = typeof text === "string" && quantityPattern.exec(text);
  if (!match) return NaN;
  const [, number, exponent = "", unit = ""] = match;
  const factor = factors[unit];
  // A division is exact where a product with 0.001 is not.
  return factor < 1 ? Number(number) / Math.round(1 / factor) : Number(number + exponent) * factor;
}

/**
 * Checks the options, and returns those that were given as the API's settings.
 * @param {import("./typedefs.js").Settings} options
 * @returns {Choices}
 */
export function choicesOf({ image, cpu, memory, disk, sharedMemory, network = true, hosts, volumes = [], gpus = 0 }) {
  if (image !== undefined && !(typeof image === "string" && /^\S+$/.test(image))) {
    throw wrongOption("image", image, 'a reference such as "registry.example.com/team/app:1"');
  }
  if (typeof network !== "boolean") throw wrongOption("network", network, "true or false");
  if (!Number.isInteger(gpus) || gpus < 0 || gpus > maxGPUs) {
    throw wrongOption("gpus", gpus, `a whole number from 0 to ${maxGPUs}`);
  }
  const mounts = volumeMounts(volumes);
  return {
    ...(image !== undefined && { image }),
    ...(cpu !== undefined && { cpu: cpuOf(cpu) }),
    ...(memory !== undefined && { memory: sizeOf("memory", memory) }),
    ...(disk !== undefined && { disk: sizeOf("disk", disk) }),
    ...(sharedMemory !== undefined && { sharedMemory: sizeOf("sharedMemory", sharedMemory) }),
    ...(!network && { noNetwork: true }),
    ...(hosts !== undefined && { hosts: hostList(hosts) }),
    ...(mounts.length > 0 && { volumes: mounts }),
    ...(gpus > 0 && { gpus }),
  };
}

/** @param {readonly string[]} volumes @returns {VolumeMount[]} */
function volumeMounts(volumes) {
  const remedy = 'an array of NAME[:PATH][:ro], such as ["models", "cache:/var/cache/app:ro"]';
  if (!Array.isArray(volumes)) throw wrongOption("volumes", volumes, remedy);
  const mounts = volumes.map((entry) => {
    const match = typeof entry === "string" && volumePattern.exec(entry);
    if (!match) throw wrongOption("volumes", volumes, remedy);
    const [, name, mountPath, mode] = match;
    return { name, ...(mountPath && { mountPath }), ...(mode && { access: mode === "ro" ? "ReadOnly" : "ReadWrite" }) };
  });
  return mounts.sort((a, b) => (a.name < b.name ? -1 : 1)); // The server compares the lists of two calls in order.
}

/** @param {readonly string[]} hosts */
export function hostList(hosts) {
  if (Array.isArray(hosts) && hosts.every((host) => typeof host === "string")) return { allow: [...hosts] };
  throw wrongOption("hosts", hosts, 'an array of names, such as ["api.example.com"]');
}

/**
 * Returns the current list of hosts in the answer to an acquire, or in a sandbox's description.
 * @param {any} answer @returns {string[]}
 */
export const hostsIn = (answer) => (answer.settings?.hosts ? (answer.settings.hosts.allow ?? []) : [allHosts]);

/** @typedef {{claimUID: string, allow: string[]}} KnownHosts */

/**
 * Others may replace a claim's list of hosts, but a later claim of the session must have the same.
 * @param {KnownHosts} known @param {any} answer
 */
export function acceptsHosts(known, answer) {
  const [had, has] = [known.allow, hostsIn(answer)].map((hosts) => [...new Set(hosts)].sort().join());
  return answer.claimUID === known.claimUID || had === has;
}

/**
 * Returns the option of the first choice that the answer to an acquire does not confirm.
 * @param {Choices} choices @param {{settings?: Record<string, unknown>}} answer
 */
export function unconfirmed(choices, answer) {
  for (const [name, value] of Object.entries(choices)) {
    const confirmed = answer.settings?.[name];
    // The server compares these, and a list may have been replaced since.
    if (["hosts", "group", "volumes"].includes(name) && confirmed) continue;
    // Kubernetes rewrites a quantity in its shortest form, and may round it up to a thousandth.
    const isQuantity = ["cpu", "memory", "disk", "sharedMemory"].includes(name);
    const same = isQuantity ? Math.abs(amount(confirmed) - amount(value)) < 0.00099 : confirmed === value;
    if (!same) return name === "noNetwork" ? "network" : name;
  }
  return undefined;
}

/** @param {number | string} cores */
function cpuOf(cores) {
  const quantity = typeof cores === "number" ? `${Math.round(cores * 1000)}m` : cores;
  if (amount(quantity) >= 0.001) return quantity;
  throw wrongOption("cpu", cores, 'a number of cores from 0.001, or a quantity such as "500m"');
}

/**
 * Less than a MiB is a mistake: "512" means bytes, and "512m" thousandths of a byte.
 * @param {string} option @param {number | string} size
 */
function sizeOf(option, size) {
  const quantity = typeof size === "number" ? `${Math.floor(size)}Mi` : size;
  if (amount(quantity) >= mib) return quantity;
  throw wrongOption(option, size, 'a number of MiB from 1, or a quantity of at least 1Mi such as "2Gi"');
}
