// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/compound_file.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <vector>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/readers/csv_types.hpp"

namespace sluice::containers {
namespace {

// The format's limit for sectors of 512 bytes, which Excel uses.
constexpr std::int64_t kCompoundBytesMax = std::int64_t{2} << 30U;
constexpr std::uint64_t kSectorTableBytesMax = kCompoundBytesMax / 512 * 4;
constexpr std::uint64_t kDirectoryEntryBytes = 128;
constexpr std::uint64_t kDirectoryEntriesMax = 8192;
constexpr std::int64_t kStreamChunkBytes = 64U << 10U;

[[noreturn]] void refuse_compound_file(std::string_view cause) {
  throw ContainerError(fmt::format("it is truncated or corrupt: {}", cause));
}

// libgsf recurses over the directory, sorts it in quadratic time, and keeps a bit for each entry of a sector table on the stack. This class
// bounds those sizes before libgsf sees the file. [MS-CFB] 2.2 describes the header.
class CompoundLimits {
 public:
  explicit CompoundLimits(int file) : file_(file) {}

  void check() {
    constexpr std::uint64_t kShifts = 30, kDirectoryStart = 48, kSmallStreamBytes = 56, kSmallTableStart = 60;
    const std::uint32_t shifts = word(kShifts);
    if ((shifts != 0x6'0009 && shifts != 0x6'000C) || word(kSmallStreamBytes) > 4096) refuse_compound_file("its header is invalid");
    sector_bytes_ = std::uint64_t{1} << (shifts & 0xFFU);
    find_table_sectors();
    if (!is_chain_within(word(kDirectoryStart), kDirectoryEntriesMax * kDirectoryEntryBytes))
      refuse_compound_file("its directory has a loop, or more than 8,192 entries");
    if (!is_chain_within(word(kSmallTableStart), kSectorTableBytesMax)) refuse_compound_file("its table of small streams has no end");
  }

 private:
  [[nodiscard]] std::uint32_t word(std::uint64_t offset) const {
    std::array<std::uint8_t, 4> bytes{};
    if (::pread(file_, bytes.data(), bytes.size(), static_cast<off_t>(offset)) != std::ssize(bytes))
      refuse_compound_file(fmt::format("it ends before byte {}", offset + bytes.size()));
    return bytes[0] | bytes[1] << 8U | bytes[2] << 16U | std::uint32_t{bytes[3]} << 24U;
  }

  [[nodiscard]] std::uint64_t offset_of(std::uint64_t sector) const { return (sector + 1) * sector_bytes_; }

  // The header lists the first ones. Each further list fills a sector, whose last word names the next list.
  void find_table_sectors() {
    constexpr std::uint64_t kTableSectors = 44, kFirstList = 68, kLists = 72, kHeaderList = 76, kHeaderBytes = 512;
    const std::uint64_t count = word(kTableSectors);
    if (count * sector_bytes_ > kSectorTableBytesMax) refuse_compound_file("its header is invalid");
    const auto add_list = [&](std::uint64_t start, std::uint64_t end) {
      for (; start < end && table_sectors_.size() < count; start += 4) table_sectors_.push_back(word(start));
    };
    add_list(kHeaderList, kHeaderBytes);
    for (std::uint64_t link = kFirstList, lists = word(kLists); table_sectors_.size() < count; --lists) {
      if (lists == 0) refuse_compound_file("its header is invalid");
      const std::uint64_t start = offset_of(word(link));
      link = start + sector_bytes_ - 4;
      add_list(start, link);
    }
  }

  [[nodiscard]] bool is_chain_within(std::uint64_t sector, std::uint64_t bytes_max) const {
    const std::uint64_t links = sector_bytes_ / 4;
    for (std::uint64_t bytes = 0; bytes <= bytes_max; bytes += sector_bytes_) {
      if (sector / links >= table_sectors_.size() || table_sectors_[sector / links] == UINT32_MAX) return true;
      sector = word(offset_of(table_sectors_[sector / links]) + sector % links * 4);
    }
    return false;
  }

  int file_;
  std::uint64_t sector_bytes_ = 0;
  std::vector<std::uint32_t> table_sectors_;
};

}  // namespace

CompoundFile::CompoundFile(const std::string& path) : file_(std::fopen(path.c_str(), "rbe")) {
  struct stat status{};
  if (!file_ || ::fstat(::fileno(file_.get()), &status) != 0) throw ContainerError(std::generic_category().message(errno), "");
  if (status.st_size > kCompoundBytesMax) throw ContainerError("it is larger than the 2 GiB that its format allows");
  CompoundLimits(::fileno(file_.get())).check();
  const GsfLibrary& gsf = gsf_library();
  const GsfHandle input(gsf.input_stdio_new_file("input", file_.get(), 1));
  if (input) root_.reset(gsf.infile_msole_new(input.get(), nullptr));
  if (!root_) refuse_compound_file("its directory or its table of sectors cannot be read");
  const int count = gsf.infile_num_children(root_.get());
  // libgsf leaves out an entry that is corrupt, or larger than the file.
  if (count <= 0) refuse_compound_file("its directory has no valid entry");
  for (int index = 0; index < count; ++index) entries_.emplace(readers::folded_name(gsf.infile_name_by_index(root_.get(), index)), index);
}

void CompoundFile::copy_stream(const std::string& name, ScratchFile& out, const std::stop_token& stop) {
  const GsfLibrary& gsf = gsf_library();
  const GsfHandle stream(gsf.infile_child_by_index(root_.get(), entries_.at(name)));
  if (!stream) refuse_compound_file(fmt::format("its stream {:?} cannot be read", name));
  for (std::int64_t size = kStreamChunkBytes; (size = std::min(size, gsf.input_remaining(stream.get()))) > 0;) {
    if (stop.stop_requested()) throw CancelledError();
    const std::uint8_t* const bytes = gsf.input_read(stream.get(), static_cast<std::size_t>(size), nullptr);
    if (bytes != nullptr) {
      out.append({reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)});
    } else {
      size /= 2;
    }
  }
}

}  // namespace sluice::containers
