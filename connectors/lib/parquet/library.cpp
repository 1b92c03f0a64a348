// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/library.hpp"

#include <dlfcn.h>

#include <atomic>
#include <string>

#include <sluice/outcome.hpp>

namespace sluice::parquet {

const sluice_parquet_api& library() {
  static std::atomic<const sluice_parquet_api*> loaded = nullptr;
  if (const sluice_parquet_api* api = loaded) return *api;
  // The program's RPATH leads to lib/sluice/lib. Arrow has thread-local objects, so it is never unloaded.
  void* const handle = ::dlopen("libsluice_parquet.so.1", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  void* const entry = handle != nullptr ? ::dlsym(handle, "sluice_parquet_v1") : nullptr;
  if (entry == nullptr) {
    const char* const reason = ::dlerror();
    throw LibraryError(std::string("Parquet needs the package sluice-parquet (") + (reason != nullptr ? reason : "no entry point") + ")");
  }
  loaded = reinterpret_cast<decltype(&sluice_parquet_v1)>(entry)();
  return *loaded;
}

void require_library() {
  try {
    (void)library();
  } catch (const LibraryError& error) {
    throw ConfigError("/format", error.what(), "install the package, or run scripts/build-parquet.sh PREFIX in Sluice's source tree");
  }
}

void check_call(const char* error) {
  if (error != nullptr) throw LibraryError(error);
}

}  // namespace sluice::parquet
