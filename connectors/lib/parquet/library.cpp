// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/library.hpp"

#include <dlfcn.h>

#include <atomic>
#include <string>

#include <sluice/outcome.hpp>

namespace sluice::parquet {
namespace {

void* find_symbol(const char* name) {
  // The program's RPATH leads to lib/sluice/lib. Arrow has thread-local objects, so it is never unloaded.
  void* const handle = ::dlopen("libsluice_parquet.so.1", RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  void* const entry = handle != nullptr ? ::dlsym(handle, name) : nullptr;
  if (entry == nullptr) {
    const char* const reason = ::dlerror();
    const std::string need = handle != nullptr ? "a newer version of the package" : "the package";
    throw LibraryError("Parquet needs " + need + " sluice-parquet (" + (reason != nullptr ? reason : "no entry point") + ")");
  }
  return entry;
}

}  // namespace

const sluice_parquet_api& library() {
  static std::atomic<const sluice_parquet_api*> loaded = nullptr;
  if (const sluice_parquet_api* api = loaded) return *api;
  loaded = reinterpret_cast<decltype(&sluice_parquet_v1)>(find_symbol("sluice_parquet_v1"))();
  return *loaded;
}

decltype(&sluice_parquet_filter) filter_function() {
  return reinterpret_cast<decltype(&sluice_parquet_filter)>(find_symbol("sluice_parquet_filter"));
}

decltype(&sluice_parquet_join) join_function() {
  return reinterpret_cast<decltype(&sluice_parquet_join)>(find_symbol("sluice_parquet_join"));
}

void require_library(bool needs_filter) {
  try {
    (void)library();
    if (needs_filter) (void)filter_function();
  } catch (const LibraryError& error) {
    throw ConfigError("/format", error.what(), "install the package, or run scripts/build-parquet.sh PREFIX in Sluice's source tree");
  }
}

void check_call(const char* error) {
  if (error != nullptr) throw LibraryError(error);
}

}  // namespace sluice::parquet
