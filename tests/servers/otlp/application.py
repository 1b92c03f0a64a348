# SPDX-License-Identifier: Apache-2.0
"""An application with OpenTelemetry's SDK. As a program, it logs the rows on its standard input over gRPC. Usage: URL"""
import importlib
import json
import sys

from opentelemetry.sdk.logs import LoggerProvider
from opentelemetry.sdk.logs.export import BatchLogRecordProcessor
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import PeriodicExportingMetricReader
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor

from tests.servers.otlp.messages import SIGNALS


class Application:
    """`transport` is grpc or http. The end of a `with` statement exports everything."""

    def __init__(self, url, transport, **options):
        def exporter(module, name, signal):
            endpoint = url if transport == "grpc" else url + SIGNALS[signal].path
            return getattr(importlib.import_module(f"opentelemetry.exporter.otlp.proto.{transport}.{module}"), name)(endpoint, timeout=120, **options)

        resource = Resource({"service.name": "shop", "host.name": "web1"})
        logs, traces = LoggerProvider(resource), TracerProvider(resource=resource)
        logs.add_log_record_processor(BatchLogRecordProcessor(exporter("log_exporter", "OTLPLogExporter", "logs")))
        traces.add_span_processor(BatchSpanProcessor(exporter("trace_exporter", "OTLPSpanExporter", "spans")))
        metrics = MeterProvider([PeriodicExportingMetricReader(exporter("metric_exporter", "OTLPMetricExporter", "metrics"), 3_600_000)], resource)
        self.providers = logs, traces, metrics
        self.logger, self.tracer, self.meter = logs.get_logger("cart", "1.0"), traces.get_tracer("cart", "1.0"), metrics.get_meter("cart", "1.0")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for provider in self.providers:
            provider.shutdown()


if __name__ == "__main__":
    with Application(sys.argv[1], "grpc") as application:
        for row in json.load(sys.stdin):
            application.logger.emit(body="a row", attributes=row)
