/*
 * For threads that carry others' traffic, and must let it go at the right time.
 */
#pragma once

/* Let the calling thread wake when it is due. If it may have real-time priority it does so even
 * while all processors are busy, and must then never spin while it waits for another thread. */
void punctual_begin(void);
