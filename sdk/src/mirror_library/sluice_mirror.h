// SPDX-License-Identifier: Apache-2.0
// libsluice_mirror.so: the mirror engine for the Python SDK's sluice.mirror, which ships with it. This is not a stable interface.
//
// A message is a JSON object with the member "call", and bytes that go with it. library.cpp and plain_calls.cpp list the caller's.
// remote_target.cpp and remote_host.cpp list those of the library. A response is {"result": VALUE} or {"error": OUTCOME}.
#ifndef SLUICE_MIRROR_LIBRARY_H
#define SLUICE_MIRROR_LIBRARY_H

#include <sluice/abi/bytes.h>

#ifdef __cplusplus
extern "C" {
#endif

// Runs on the thread of sluice_mirror_call. It sets `response`, which must stay valid until the callback runs again.
typedef void (*sluice_mirror_callback)(const sluice_text* message, const sluice_text* data, sluice_text* response);

// The message "open" sets `*instance`, and "close" frees it. One call at a time per instance, always with the same callback.
// The last callback of each call is {"call": "return", "response": RESPONSE}.
__attribute__((visibility("default"))) void sluice_mirror_call(void** instance, sluice_mirror_callback callback, const sluice_text* message,
                                                               const sluice_text* data);

#ifdef __cplusplus
}
#endif

#endif
