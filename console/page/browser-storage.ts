/** Wraps `localStorage`, because even accessing that global can throw. */
export const storage = {
  getItem: (name: string): string | null => localStorage.getItem(name),
  setItem: (name: string, value: string): void => localStorage.setItem(name, value),
}
