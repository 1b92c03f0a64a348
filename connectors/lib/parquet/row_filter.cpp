// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/row_filter.hpp"

#include "connectors/lib/parquet/library.hpp"

namespace sluice::parquet {
namespace {

int read_from_view(void* view, std::uint64_t offset, char* out, std::size_t size) {
  const std::string_view file = *static_cast<std::string_view*>(view);
  return offset <= file.size() && file.copy(out, size, offset) == size ? 0 : 1;
}

int append_to_string(void* text, const char* bytes, std::size_t size) {
  try {
    static_cast<std::string*>(text)->append(bytes, size);
    return 0;
  } catch (const std::bad_alloc&) {
    return 1;
  }
}

}  // namespace

std::string filter_rows(std::string_view file, std::span<const std::uint8_t> keep, const WriterSettings& settings) {
  std::string copy;
  check_call(filter_function()({&file, read_from_view, file.size()}, keep.data(), std::ssize(keep), settings.codec_name(),
                               {&copy, append_to_string}));
  return copy;
}

}  // namespace sluice::parquet
