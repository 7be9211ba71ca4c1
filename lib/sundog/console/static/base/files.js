// File uploads and downloads. The API carries files as base64.

export function toBase64(upload) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result.split(",")[1] ?? "");
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(upload);
  });
}

export function download(name, content) {
  const href = URL.createObjectURL(new Blob([content]));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}

export const fromBase64 = (content) => Uint8Array.from(atob(content), (letter) => letter.charCodeAt(0));
