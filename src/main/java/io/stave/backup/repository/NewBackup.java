package io.stave.backup.repository;

/**
 * A backup that has just been created.
 *
 * @param files the number of new files that were uploaded
 * @param bytes their total size
 */
public record NewBackup(String id, Backup backup, int files, long bytes) {}
