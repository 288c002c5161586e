package io.stave.engine.blob;

import io.stave.Durability;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;

/**
 * The key and options of a blob write.
 *
 * @param key the caller's array if the value is written immediately, otherwise a copy
 * @param writeOptions the write options
 * @param durability applies only if the streamed value ends up too small for a blob and is written as an ordinary put;
 *     a blob and its log record are always fsynced
 */
record BlobTarget(KeyBytes key, WriteOptions writeOptions, Durability durability) {}
