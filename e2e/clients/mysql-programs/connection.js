export const port = Number(process.env.TIDEGATE_MYSQL_PORT);
export const url = `mysql://app:secret@127.0.0.1:${port}/tidegate`;
