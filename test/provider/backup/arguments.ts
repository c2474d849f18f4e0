export const to = {
  s3: { endpoint: "https://s3.example.com", bucket: "backups", accessKey: "id", secretKey: "s3-secret-key" },
};
export const backup = { to, password: "backup-password" };
export const restoreFrom = { to, password: "restore-password", cluster: "orders" };
