/** Checks that a client's longest wait does not grow with the data; see {@code ScaleCampaign}. */
package io.stave.crash.scale;
