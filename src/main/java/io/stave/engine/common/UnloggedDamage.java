package io.stave.engine.common;

import io.stave.StoreListener;

/** The listener of a caller that prints every corruption thrown to it, so that the store does not log it as well. */
public enum UnloggedDamage implements StoreListener {
    LISTENER
}
