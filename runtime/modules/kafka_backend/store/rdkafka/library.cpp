// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/rdkafka/library.hpp"

#include <dlfcn.h>
#include <fmt/format.h>

#include "runtime/store/kafka/errc.hpp"

namespace sluice::store::kafka {

namespace {

constexpr int kLibraryVersionMin = 0x02000200;

Result<Library> open_library() {
  void* const file = dlopen("librdkafka.so.1", RTLD_NOW | RTLD_LOCAL);
  if (file == nullptr) return fail(Errc::kSetup, fmt::format("the Kafka back end needs the package librdkafka1: {}", dlerror()));
  Library library;
  bool complete = true;
  const auto find = [&]<typename Function>(Function& function, const char* name) {
    function = reinterpret_cast<Function>(dlsym(file, name));
    complete = complete && function != nullptr;
  };
#define SLUICE_RDKAFKA_FIND(name) find(library.name, "rd_kafka_" #name);
  SLUICE_RDKAFKA_FUNCTIONS(SLUICE_RDKAFKA_FIND)
#undef SLUICE_RDKAFKA_FIND
  find(library.create, "rd_kafka_new");
  if (!complete || library.version() < kLibraryVersionMin) return fail(Errc::kSetup, "the Kafka back end needs librdkafka 2.0.2 or later");
  return library;
}

const Result<Library>& loaded_library() {
  static const Result<Library> kLibrary = open_library();
  return kLibrary;
}

}  // namespace

Result<void> load_library() {
  if (!loaded_library()) return fail(loaded_library().error());
  return {};
}

const Library& rd() {
  return *loaded_library();
}

std::span<const rd_kafka_topic_partition_t> items_of(const rd_kafka_topic_partition_list_t* list) {
  if (list == nullptr) return {};
  return {list->elems, static_cast<std::size_t>(list->cnt)};
}

rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t overall, const rd_kafka_topic_partition_list_t* list) {
  for (const auto& item : items_of(list)) overall = overall ? overall : item.err;
  return overall;
}

}  // namespace sluice::store::kafka
