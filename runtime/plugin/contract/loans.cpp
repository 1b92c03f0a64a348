// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/contract/loans.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <mutex>

#include "core/base/assert.hpp"
#include "runtime/base/crash_handler.hpp"

namespace sluice::contract {
namespace {

// A loan whose call is over, as the fault handler finds it. `begin` is set last and cleared first.
struct Ended {
  std::atomic<std::uintptr_t> begin{0};
  std::uintptr_t end = 0;
  const char* call = nullptr;
  Breach* breach = nullptr;
};
constexpr std::size_t kEndedMax = 16'384;  // loans beyond them are not watched
constinit std::array<Ended, kEndedMax> ended{};

std::size_t whole_pages(std::size_t bytes) {
  static const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return (bytes + page - 1) / page * page;
}

bool note_and_mend(const void* address) noexcept {
  const auto at = reinterpret_cast<std::uintptr_t>(address);
  for (const Ended& loan : ended) {
    const std::uintptr_t begin = loan.begin.load(std::memory_order_acquire);
    if (begin == 0 || at < begin || at >= loan.end) continue;
    loan.breach->note(Rule::kKeptPointer, loan.call, crash::running_call);
    return ::mprotect(reinterpret_cast<void*>(begin), loan.end - begin, PROT_READ | PROT_WRITE) == 0;  // NOLINT(performance-no-int-to-ptr)
  }
  return false;
}

std::size_t watch(std::byte* begin, std::size_t bytes, const char* call, Breach& breach) {
  static std::mutex mutex;
  static std::once_flag armed;
  std::call_once(armed, [] { crash::mend_faults(note_and_mend); });
  const std::lock_guard lock(mutex);
  for (std::size_t i = 0; i < ended.size(); ++i) {
    Ended& place = ended[i];
    if (place.begin.load(std::memory_order_acquire) != 0) continue;
    place.end = reinterpret_cast<std::uintptr_t>(begin) + bytes;
    place.call = call;
    place.breach = &breach;
    place.begin.store(reinterpret_cast<std::uintptr_t>(begin), std::memory_order_release);
    return i;
  }
  return kEndedMax;
}

}  // namespace

bool Lent::may_use() const noexcept {
  if (!over->load(std::memory_order_acquire) && thread == std::this_thread::get_id()) return true;
  breach->note(Rule::kKeptWriter, call, crash::running_call);
  return false;
}

Loan::Loan(Breach& breach, const char* call) : breach_(breach), call_(call), place_(kEndedMax) {
  void* const begin = ::mmap(nullptr, kLoanBytesMax, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  SLUICE_ASSERT(begin != MAP_FAILED, "no address space to check a plugin with: errno {}", errno);
  begin_ = static_cast<std::byte*>(begin);
}

Loan::~Loan() {
  if (place_ != kEndedMax) ended[place_].begin.store(0, std::memory_order_release);
  if (used_ != 0) ::munmap(begin_, whole_pages(used_));
}

void* Loan::take(std::size_t bytes) {
  constexpr std::size_t kAlignment = alignof(std::max_align_t);
  void* const out = begin_ + used_;
  used_ += (bytes + kAlignment - 1) / kAlignment * kAlignment;
  SLUICE_ASSERT(used_ <= kLoanBytesMax, "the arguments of {} have {} bytes", call_, used_);
  return out;
}

void* Loan::copy_bytes(const void* from, std::size_t bytes) {
  void* const out = take(bytes);
  std::memcpy(out, from, bytes);
  return out;
}

void* Loan::host_data_for(const void* table) {
  return &lent_.emplace_back(Lent{.breach = &breach_, .call = call_, .thread = std::this_thread::get_id(), .table = table, .over = &over_});
}

void Loan::end() {
  over_.store(true, std::memory_order_release);
  const std::size_t kept = whole_pages(used_);
  ::munmap(begin_ + kept, kLoanBytesMax - kept);
  if (kept == 0) return;
  place_ = watch(begin_, kept, call_, breach_);
  if (place_ != kEndedMax) ::mprotect(begin_, kept, PROT_NONE);
}

void Loan::forget_contents() const {
  if (used_ != 0) ::madvise(begin_, whole_pages(used_), MADV_DONTNEED);
}

Loan& Loans::begin(const char* name) {
  return *kept_.emplace_back(std::make_unique<Loan>(breach_, name));
}

void Loans::end() {
  kept_.back()->end();
  bytes_ += kept_.back()->bytes();
  while (kept_.size() > 1 && (kept_.size() > kLoansKept || bytes_ > kLoanBytesKept)) {
    bytes_ -= kept_.front()->bytes();
    kept_.pop_front();
  }
}

void Loans::shrink() {
  constexpr std::size_t kStillWatched = 16;
  while (kept_.size() > kStillWatched) kept_.pop_front();
  for (const auto& loan : kept_) loan->forget_contents();
}

}  // namespace sluice::contract
