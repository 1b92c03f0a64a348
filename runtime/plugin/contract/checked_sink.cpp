// SPDX-License-Identifier: Apache-2.0
// What the plugin throws passes through: SinkInstance makes an outcome of it.
#include <algorithm>
#include <cstddef>
#include <memory>
#include <mutex>

#include "runtime/plugin/complete_table.hpp"
#include "runtime/plugin/contract/checked_actions.hpp"
#include "runtime/plugin/contract/checked_instance.hpp"
#include "runtime/plugin/contract/checked_tables.hpp"

namespace sluice::contract {
namespace {

sluice_assignment* copy_assignment(Loan& loan, const sluice_assignment& from) {
  sluice_assignment* const out = loan.copy(from);
  out->stream = loan.view(from.stream);
  out->topic = loan.view(from.topic);
  return out;
}

const sluice_assignment* const* copy_assignments(Loan& loan, const sluice_assignment* const* parts, std::uint32_t count) {
  auto* const out = static_cast<const sluice_assignment**>(loan.take(count * sizeof(sluice_assignment*)));
  for (std::uint32_t i = 0; i < count; ++i) out[i] = copy_assignment(loan, *parts[i]);
  return out;
}

void copy_contents(Loan& loan, sluice_record& record) {
  record.key = loan.view(record.key);
  record.payload = loan.view(record.payload);
  if (record.header_count > 0) {
    sluice_header* const headers = loan.copy(*record.headers, record.header_count);
    for (std::uint32_t i = 0; i < record.header_count; ++i) headers[i] = {loan.view(headers[i].name), loan.view(headers[i].value)};
    record.headers = headers;
  }
  if (record.origin == nullptr) return;
  sluice_origin* const origin = loan.copy(*record.origin);
  origin->stream = loan.view(origin->stream);
  origin->topic = loan.view(origin->topic);
  record.origin = origin;
}

const sluice_batch* copy_batch(Loan& loan, const sluice_batch& from) {
  sluice_batch* const out = loan.copy(from);
  out->stream = loan.view(from.stream);
  out->topic = loan.view(from.topic);
  const auto* const records = reinterpret_cast<const std::byte*>(from.records);
  auto* const copies = loan.copy(*records, std::size_t{from.record_count} * from.record_stride);
  for (std::uint32_t i = 0; i < from.record_count; ++i) {
    copy_contents(loan, *reinterpret_cast<sluice_record*>(copies + std::size_t{i} * from.record_stride));
  }
  out->records = reinterpret_cast<const sluice_record*>(copies);
  return out;
}

struct CheckedSink {
  CheckedSink(const sluice_host& host, std::mutex& library) : instance(host), control(library) {}

  static CheckedSink& of(void* self) { return *static_cast<CheckedSink*>(self); }

  static sluice_status open(void* self, const sluice_call* call, sluice_text config, const sluice_outcome_writer* failure) {
    const sluice_sink& real = of(self).real;
    return of(self).instance.call(
        "open", failure, [&](Loan& loan) { return real.open(real.self, loan.copy(*call), loan.view(config), lend(loan, failure)); });
  }
  static sluice_status assign(void* self, const sluice_call* call, const sluice_assignment* const* parts, std::uint32_t count,
                              std::uint64_t* resume_next, const sluice_outcome_writer* failure) {
    const sluice_sink& real = of(self).real;
    return of(self).instance.call("assign", failure, [&](Loan& loan) {
      std::uint64_t* const resume = loan.copy(*resume_next, count);
      const sluice_status status =
          real.assign(real.self, loan.copy(*call), copy_assignments(loan, parts, count), count, resume, lend(loan, failure));
      std::copy_n(resume, count, resume_next);
      return status;
    });
  }
  static sluice_status write(void* self, const sluice_call* call, const sluice_batch* batch, sluice_write_result* result) {
    const sluice_sink& real = of(self).real;
    return with_result(self, result, [&](Loan& loan, sluice_write_result* lent) {
      return real.write(real.self, loan.copy(*call), copy_batch(loan, *batch), lent);
    });
  }
  static std::int32_t takes_blocks(void* self) {
    return of(self).instance.aside([&] { return of(self).blocks->takes_blocks(of(self).real.self); });
  }
  static sluice_status write_blocks(void* self, const sluice_call* call, const sluice_batch* batch, const sluice_row_range* ranges,
                                    sluice_write_result* result, std::uint32_t* declined_rows) {
    return with_result(self, result, [&](Loan& loan, sluice_write_result* lent) {
      std::uint32_t* const declined = loan.copy(*declined_rows);
      const sluice_status status = of(self).blocks->write_blocks(of(self).real.self, loan.copy(*call), copy_batch(loan, *batch),
                                                                 loan.copy(*ranges, batch->record_count), lent, declined);
      *declined_rows = *declined;
      return status;
    });
  }
  static sluice_status with_result(void* self, sluice_write_result* result, const auto& write_lent) {
    const auto body = [&](Loan& loan) {
      sluice_write_result* const lent =
          lend<&sluice_write_result::record_failed, &sluice_write_result::call_failed, &sluice_write_result::durable>(loan, *result);
      const sluice_status status = write_lent(loan, lent);
      result->accepted_next = lent->accepted_next;
      result->durable_next = lent->durable_next;
      return status;
    };
    return of(self).instance.call("write", body, [&](const sluice_outcome& outcome) { result->call_failed(result->host_data, &outcome); });
  }
  static sluice_status flush(void* self, const sluice_call* call, const sluice_flush_result* result) {
    const sluice_sink& real = of(self).real;
    const auto body = [&](Loan& loan) {
      return real.flush(real.self, loan.copy(*call), lend<&sluice_flush_result::call_failed, &sluice_flush_result::durable>(loan, *result));
    };
    return of(self).instance.call("flush", body, [&](const sluice_outcome& outcome) { result->call_failed(result->host_data, &outcome); });
  }
  static sluice_status revoke(void* self, const sluice_call* call, const sluice_assignment* const* parts, std::uint32_t count,
                              const sluice_outcome_writer* failure) {
    const sluice_sink& real = of(self).real;
    return of(self).instance.call("revoke", failure, [&](Loan& loan) {
      return real.revoke(real.self, loan.copy(*call), copy_assignments(loan, parts, count), count, lend(loan, failure));
    });
  }
  static sluice_status close(void* self, const sluice_call* call, const sluice_outcome_writer* failure) {
    const sluice_sink& real = of(self).real;
    const sluice_status status =
        of(self).instance.call("close", failure, [&](Loan& loan) { return real.close(real.self, loan.copy(*call), lend(loan, failure)); });
    of(self).instance.closed();
    return status;
  }
  // The instance stays: threads that the plugin should have ended may still call.
  static void destroy(void* self) {
    const sluice_sink& real = of(self).real;
    {
      const std::lock_guard lock(of(self).control);
      of(self).instance.aside([&] { real.destroy(real.self); });
    }
    of(self).instance.destroyed();
  }
  static void cancel(void* self) {
    const sluice_sink& real = of(self).real;
    of(self).instance.aside([&] { real.cancel(real.self); });
  }
  static const void* get_extension(void* self, const char* id) {
    static constexpr sluice_sink_blocks kBlocks{sizeof(sluice_sink_blocks), 0, &CheckedSink::takes_blocks, &CheckedSink::write_blocks};
    if (std::string_view(id) == SLUICE_EXTENSION_ACTIONS) return CheckedActions<CheckedSink>::table(self);
    if (std::string_view(id) != SLUICE_EXTENSION_BLOCKS) return nullptr;
    const sluice_sink& real = of(self).real;
    of(self).blocks = of(self).instance.aside([&] { return static_cast<const sluice_sink_blocks*>(real.get_extension(real.self, id)); });
    return of(self).blocks != nullptr && plugin::is_complete(*of(self).blocks) ? &kBlocks : of(self).blocks;
  }

  CheckedInstance instance;
  std::mutex& control;  // of the library; until destroy
  const sluice_sink_blocks* blocks = nullptr;
  sluice_sink real{};
  sluice_sink table{};
};

}  // namespace

const sluice_sink* create_checked_sink(plugin::LoadedPlugin& plugin, std::uint32_t index, const sluice_host* host,
                                       const sluice_outcome_writer* failure) {
  if (CheckedInstance::refuse_after_breach(*host, failure)) return nullptr;
  auto sink = std::make_unique<CheckedSink>(*host, plugin.control());
  const sluice_sink* const real = sink->instance.aside([&] {
    const std::lock_guard lock(plugin.control());
    return plugin.create_sink(index, sink->instance.host(), failure);
  });
  if (real == nullptr || !plugin::is_complete(*real)) return real;
  sink->real = *real;
  sink->table = {.struct_size = sizeof(sluice_sink),
                 .reserved = 0,
                 .self = sink.get(),
                 .open = &CheckedSink::open,
                 .assign = &CheckedSink::assign,
                 .write = &CheckedSink::write,
                 .flush = &CheckedSink::flush,
                 .revoke = &CheckedSink::revoke,
                 .close = &CheckedSink::close,
                 .destroy = &CheckedSink::destroy,
                 .cancel = &CheckedSink::cancel,
                 .get_extension = &CheckedSink::get_extension};
  return &sink.release()->table;
}

}  // namespace sluice::contract
