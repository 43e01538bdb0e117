# As in Terminal-Bench, the task has both a prebuilt image and a Dockerfile. Only its USER is read.
FROM sandbox.omnia/debian:dev
WORKDIR /reports
USER app
