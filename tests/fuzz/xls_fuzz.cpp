// SPDX-License-Identifier: Apache-2.0
// Unpacking an .xls file, with or without a compound file around its records, fails with a ContainerError or gives sheets in UTF-8.
#include <fmt/format.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <sluice/utf8.hpp>

#include "connectors/lib/containers/unpack.hpp"

namespace {

struct XlsScratch {
  XlsScratch() { std::filesystem::create_directory(path); }
  ~XlsScratch() { std::filesystem::remove_all(path); }
  XlsScratch(const XlsScratch&) = delete;
  XlsScratch& operator=(const XlsScratch&) = delete;

  std::filesystem::path path = fmt::format("/dev/shm/sluice-xls-fuzz-{}", ::getpid());
};

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice;
  const XlsScratch scratch;
  std::ofstream(scratch.path / "in.xls") << std::string_view(reinterpret_cast<const char*>(data), size);
  std::vector<readers::SurveyInput> inputs;
  try {
    if (!containers::unpack(scratch.path / "in.xls", scratch.path / "out", inputs, {})) return 0;
  } catch (const containers::ContainerError&) {
    return 0;
  }
  for (const readers::SurveyInput& input : inputs) {
    if (!input.sheet || !input.unreadable.empty()) continue;
    std::ostringstream content;
    content << std::ifstream(input.path).rdbuf();
    if (content.view().size() != input.size || !is_utf8(content.view())) std::abort();
  }
  return 0;
}
