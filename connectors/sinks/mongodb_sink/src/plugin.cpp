// SPDX-License-Identifier: Apache-2.0
#include "mongodb_sink.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <sluice/mirror/codes.hpp>

namespace {

// The driver creates this segment for its counters when it is loaded, and removes it only in exit(). A leftover one wastes memory, and
// makes the driver print a warning in the next process with that id.
[[gnu::constructor]] void unlink_driver_counters() {
  shm_unlink(("/mongoc-" + std::to_string(getpid())).c_str());
}

}  // namespace

constexpr sluice::Code kMongodbSinkCodes[] = {
    {"mongodb.connection", sluice::CodeKind::kRetry, "MongoDB is unreachable, or the TLS handshake or the login failed. No offset moves."},
    {"mongodb.record", sluice::CodeKind::kInvalidInput, "The record is not a valid document, or a validator or index rejected it."},
    {"mongodb.retried_change", sluice::CodeKind::kInvalidInput,
     "Up to release 0.2: a retried change event may have replaced a newer document."},
    {"mongodb.server", sluice::CodeKind::kRetry,
     "MongoDB refused a request, for example for a missing privilege or write concern. No offset moves."},
    {"mongodb.shared_collection", sluice::CodeKind::kRetry,
     "Up to release 0.2: two mirrored tables have the same collection. See `mirror.same_target`."},
};

SLUICE_PLUGIN("mongodb_sink", SLUICE_SDK_VERSION, sluice::mongodb_sink::MongodbSink);
SLUICE_CODES(kMongodbSinkCodes, sluice::kMirrorCodes);
