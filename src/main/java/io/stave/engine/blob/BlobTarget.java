package io.stave.engine.blob;

import io.stave.Durability;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;

/**
 * The key and options of a blob write.
 *
 * @param key the caller's array if the value is written immediately, otherwise a copy
 * @param how the write options
 * @param durability the effective durability if the value turns out to be short; a blob and its record are always
 *     fsynced
 */
record BlobTarget(KeyBytes key, WriteOptions how, Durability durability) {}
